//! `e2l-bench`: what `e2l bench` starts.

fn main() -> std::process::ExitCode {
    e2l_bench::main()
}
