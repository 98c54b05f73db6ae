#!/bin/sh
# Makes a network in $WORK/net, changes its configuration eight times, and collects honest proofs before, between and after.
# Needs $WORK/bin with e2l, e2l-peer, e2l-collector and eventdb.wasm. Ends the network when it is done.
set -e
here=$(cd "$(dirname "$0")" && pwd)
cd "${WORK:-$here}"
export E2L_NETWORK=net
bin/e2l demo --dir net --source synthetic > demo.log 2>&1 &
demo=$!
trap 'kill -TERM $demo' EXIT
sleep 30

agree() {  # all that the others have to do about a proposal
    for a in developer user; do bin/e2l proposal approve "$1" --actor $a >> gov.log 2>&1; done
}
change() {
    id=$(bin/e2l proposal create "$@" --actor provider 2>> gov.log)
    agree "$id"
    sleep 10
}

mkdir -p old
cp -r net/actors old/actors0
bin/e2l network cert issue --actor user --role collector --name collector-x --out extra/cx
change limits collection_window_ms=90000
WORK=$PWD python3 "$here/collect.py" a 60
bin/e2l network cert renew --actor developer net/actors/developer/peer/peer.pem
sleep 12
change revoke old/actors0/developer/peer/peer.pem extra/cx/collector.pem
change policies --finality all
WORK=$PWD python3 "$here/collect.py" b 60
change policies --finality two-thirds
bin/e2l network cert authority --actor provider --out extra/ca2
change authorities provider net/actors/provider/ca/ca.pem extra/ca2/ca.pem
id=$(bin/e2l chaincode propose bin/eventdb.wasm --name second --actor provider 2>> gov.log)
agree "$id"
sleep 10
change remove-chaincode second
change labels synthetic
WORK=$PWD python3 "$here/collect.py" c 200
