#!/usr/bin/env bash
# Builds the images e2l, e2l-peer and e2l-collector from the archive in a directory of scripts/dist.sh, and saves them there.
# Each has its program and this machine's copies of the libraries that it links, so no registry is needed.
#
#   scripts/images.sh DIST
set -euo pipefail
umask 022
[ $# -eq 1 ] || { echo "images: use scripts/images.sh DIST, or make images" >&2; exit 1; }
dist=$(realpath "$1")
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -C "$work" --strip-components=1 -xf "$dist"/event2ledger-*-linux-*.tar.gz
version=$("$work/bin/e2l" --version | cut -d ' ' -f 2)

images=()
for program in e2l e2l-peer e2l-collector; do
    root=$work/context/root
    rm -rf "$work/context"
    mkdir -p "$work/context/state" "$root"/{etc,usr/bin,usr/share/e2l}
    cp "$work/bin/$program" "$root/usr/bin/"
    cp "$work"/share/e2l/{LICENSE,sbom.cdx.json} "$root/usr/share/e2l/"
    mapfile -t libraries < <(ldd "$work/bin/$program" | grep -o '/[^ ]*')
    cp --dereference --parents "${libraries[@]}" "$root"
    # Scanners find the libraries' versions here, as in distroless images.
    mkdir -p "$root/var/lib/dpkg/status.d"
    for package in libc6 libgcc-s1 libstdc++6; do
        dpkg-query --status "$package:$(dpkg --print-architecture)" >"$root/var/lib/dpkg/status.d/$package"
    done
    if [ "$program" = e2l ]; then
        cp -r --parents /usr/share/zoneinfo /etc/ssl/certs/ca-certificates.crt "$root"
        # A new volume on one of these gets its owner (`e2l portal init`).
        mkdir "$work"/context/state/{keys,peer,collector,portal}
    fi
    printf 'root:x:0:0::/:/nonexistent\ne2l:x:65532:65532::/var/lib/e2l:/nonexistent\n' >"$root/etc/passwd"
    printf 'root:x:0:\ne2l:x:65532:\n' >"$root/etc/group"
    cat deploy/images/{base,"$program"}.Dockerfile >"$work/context/Dockerfile"
    docker build --quiet --force-rm --tag "$program:$version" --build-arg "VERSION=$version" \
        --build-arg "REVISION=$(git rev-parse HEAD)" "$work/context" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
    images+=("$program:$version")
done

cd "$dist"
saved=event2ledger-$version-images.tar.gz
docker save "${images[@]}" | gzip -n >"$saved"
sed -i "/ $saved\$/d" SHA256SUMS
sha256sum "$saved" >>SHA256SUMS
du -h "$saved"
