# Functions for the scripts that run with both tools. $COMPOSE is the tool's command. A script's
# standard output is its transcript, which must not depend on the tool.

# Runs a command, and prints its output and exit status.
show() { echo "+ $*"; echo "$(date +%T) + $*" >&2; $COMPOSE "$@"; echo "status $?"; }
# Like show, for a command whose output is a progress report.
run() { echo "+ $*"; echo "$(date +%T) + $*" >&2; $COMPOSE "$@" >&2; echo "status $?"; }
# Repeats a command until it succeeds.
retry() { for _ in $(seq 900); do "$@" && return; sleep 0.2; done; echo "gave up: $*"; }
