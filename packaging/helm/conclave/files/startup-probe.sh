#!/bin/bash
# Keeps a started member unready for DELAY seconds, which paces updates and node drains.
# After a restart of all members, the oldest skips the delay to serve clients; the others keep pacing.
#   startup-probe DELAY MEMBERS
delay=$1 members=$2 own=${POD##*-} now=$EPOCHSECONDS
get() { curl -fs --fail-early --noproxy '*' --connect-timeout 0.5 --max-time 1 "http://$1:2381/$2"; }
started() {  # HOST CHECK: prints the member's start time if it passes the check
  [[ $(get "$1" "{$2,metrics}") =~ process_start_time_seconds\ ([0-9][0-9.e+]*) ]] && printf %.0f "${BASH_REMATCH[1]}"
}
hold() { echo "waiting for readinessDelaySeconds" && exit 1; }
start=$(started 127.0.0.1 livez) || { echo "/livez fails" && exit 1; }
((now - start <= delay)) || exit 0
# An update waits for the last member first, so that one never skips the delay.
((own < members - 1)) || hold
get 127.0.0.1 readyz >/dev/null || hold
waiting=1
for ((number = 0; number < members; number++)); do
  if ((number != own)) && other=$(started "${POD%-*}-$number.$DOMAIN" readyz); then
    ((now - other <= delay)) || hold
    ((number == members - 1 || other > start || (other == start && number > own))) || hold
    waiting=$((waiting + 1))
  fi
done
((waiting > members / 2)) || hold  # An unreachable member may be in service.
