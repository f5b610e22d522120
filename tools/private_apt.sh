# shellcheck shell=sh
# For scripts that fetch packages from the Debian mirrors that apt already uses. apt checks the signatures. Its lists are
# kept in a folder of the script's, so this needs no root and changes nothing on the machine.

# shellcheck disable=SC2016
apt_mirrors() {
    apt-get indextargets --format '$(REPO_URI) $(RELEASE) main' 'Identifier: Packages' 'Component: main' "$@" | sort -u
}

# private_apt_begin FOLDER deb|deb-src: prepares FOLDER, an absolute path, which is removed when the script ends.
# Fails if apt knows no mirror of Debian.
private_apt_begin() {
    work=$1
    rm -rf "$work"
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work/lists/partial" "$work/parts" "$work/archives/partial"
    mirrors=$(apt_mirrors 'Origin: Debian')
    # Without lists, as in a new container, apt knows no origins. The names of the suites then tell.
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    [ -n "$mirrors" ] || mirrors=$(apt_mirrors --no-release-info | grep -E " $suite(-updates|-security)? main$") || return 1
    echo "$mirrors" | sed "s/^/$2 /" >"$work/sources.list"
}

# private_apt ARGUMENT...: apt-get, with the lists in that folder.
private_apt() {
    apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts="$work/parts" \
        -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work" -o APT::Sandbox::User="$(id -un)" \
        -o Acquire::Retries=3 "$@"
}
