#!/usr/bin/env bash
# Installs current container engines for the tests into a directory, and prints the directory that has their programs.
# With that first in PATH, the tests use them in place of the machine's. The machine's own packages stay as they are.
#
#   Docker, containerd   from Debian forky
#   catatonit, CRIU      from Debian trixie: the first process of a Podman pod, and Podman's checkpoints
#   Podman, Compose      from conda-forge; needs micromamba
set -euo pipefail

directory=${XDG_CACHE_HOME:-$HOME/.cache}/e2l-engines-$(sha256sum "$0" | cut -c 1-12)
programs=$directory/bin

from_debian() { # release, packages: unpacks them into $directory/RELEASE
    local state=$directory/apt-$1
    mkdir -p "$state"/{lists/partial,archives/partial,none}
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $1 main" >"$state/sources.list"
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$state/sources.list" -o "Dir::Etc::SourceParts=$state/none"
        -o "Dir::State::Lists=$state/lists" -o "Dir::Cache=$state" -o "APT::Sandbox::User=$(id -un)")
    "${apt[@]}" update
    (cd "$state" && "${apt[@]}" download "${@:2}")
    for package in "$state"/*.deb; do dpkg-deb -x "$package" "$directory/$1"; done
    rm -r "$state"
}

install_all() {
    command -v micromamba >/dev/null || { echo "engines: micromamba is missing: see https://mamba.readthedocs.io" >&2; exit 1; }
    rm -rf "$directory"
    mkdir -p "$programs.new"
    from_debian forky docker.io docker-cli containerd
    from_debian trixie catatonit criu libc6 libprotobuf-c1 libnet1 libnl-3-200 libbsd0 libmd0 libselinux1 libpcre2-8-0 \
        libnftables1 libnftnl11 libmnl0 libxtables12 libjansson4 libgmp10 libuuid1
    micromamba create -qy -p "$directory/conda" -c conda-forge 'podman=5' 'docker-compose=5'
    ln -s "$directory"/forky/usr/{bin,sbin}/* "$directory"/trixie/usr/bin/catatonit "$directory"/conda/lib/podman/netavark \
        "$directory"/conda/bin/{podman,conmon,runc,docker-compose} "$programs.new"
    # CRIU needs a newer C library than the machine may have.
    local libraries
    libraries=$directory/trixie/usr/lib/$(uname -m)-linux-gnu
    printf '#!/bin/sh\nexec %q --library-path %q %q "$@"\n' "$libraries"/ld-linux-*.so.? "$libraries" "$directory/trixie/usr/sbin/criu" \
        >"$programs.new/criu"
    chmod +x "$programs.new/criu"
    mv "$programs.new" "$programs"
}

[ -d "$programs" ] || install_all >&2
echo "$programs"
