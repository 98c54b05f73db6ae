#!/usr/bin/env bash
# cargo starts rustc through this script (.cargo/config.toml). It compiles test programs without optimisation, because optimising
# them takes longer than running them. The libraries and programs that they test stay optimised. A cargo profile cannot say this.
# It needs bash: dash drops environment variables with a hyphen in their name, such as CARGO_BIN_EXE_e2l-bench.
case " $* " in
    *" --test "*) exec "$@" -C opt-level=0 -C debug-assertions=off ;;
    *) exec "$@" ;;
esac
