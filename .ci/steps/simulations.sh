# shellcheck shell=bash
# The steps that run clusters in virtual time.

# simulate is go test for what only computes. It trades memory for time, and may get little CPU in its lane.
simulate() { GOGC=400 go test -timeout 3h "$@"; }

describe workloads '1,000 random workloads on the scheduler and on a plain queue'
step_workloads() { simulate ./internal/rigs/world -run '^TestNeverMuchWorseThanAPlainQueue$' -workloads 1000; }

describe workloads-long "1,000 more workloads, from SEED=$SEED"
# A seed that fails is added to TestHardWorkloadsKeepUpWithAPlainQueue.
step_workloads-long() {
  simulate ./internal/rigs/world -run '^TestNeverMuchWorseThanAPlainQueue$' -first "$SEED" -workloads 1000
}

describe worlds "$WORLDS simulated clusters of 3 to 50 cores, and more with actors and failover, from SEED=$SEED"
# A seed that fails is added to internal/rigs/worlds/testdata/seeds, which run first.
step_worlds() {
  local failed=0
  simulate ./internal/rigs/worlds -run '^Test(Actor|Failover)?Worlds$' -first "$SEED" -worlds "$WORLDS" || failed=1
  simulate ./internal/rigs/worlds -run '^Test(WorldsWithBrokenPeers|MediumValues)$' -first "$SEED" -worlds $((WORLDS / 4)) || failed=1
  simulate ./internal/rigs/world -run '^TestChatter' -first "$SEED" -chatters $((WORLDS / 8)) || failed=1
  simulate ./internal/rigs/world -run '^TestPrivateCallsRunLike' -first "$SEED" -patterns $((WORLDS / 4)) || failed=1
  return $failed
}

describe registry "histories of names and keys under faults, checked by porcupine, from SEED=$SEED"
step_registry() {
  simulate ./sched/internal/registry -run '^TestInvariants$' -first "$SEED" -seeds $((WORLDS / 2))
}

describe drills "$DRILLS drawn programs and faults on whole peers in virtual time, from SEED=$SEED"
# What a drill finds becomes a scripted test. Without a package argument, go test shows the table of excuses.
step_drills() {
  (cd internal/rigs/sitetest && simulate -run '^TestDrills$' -first "$SEED" -drills "$DRILLS" &&
    simulate -run '^TestDrills$' -first "$SEED" -drills $((DRILLS / 20 + 1)) \
      -drill 'hubs,4-peers hubs,5-peers no-relays,broken-link no-relays,lost-link')
}

describe neighbours "worlds, drills and all tests of whole peers with two neighbours each, from SEED=$SEED"
# With two neighbours, small clusters take the paths of large ones.
step_neighbours() {
  local failed=0
  simulate ./internal/rigs/worlds -run '^Test(Actor|Failover)?Worlds$' -neighbours 2 -first "$SEED" -worlds $((WORLDS / 2)) ||
    failed=1
  simulate ./internal/rigs/sitetest -full-mesh 2 -skip '^TestDrills' || failed=1
  RAYGO_LONG_TESTS=1 simulate ./internal/rigs/sitetest -full-mesh 2 -run '^TestDrills$' || failed=1
  simulate ./internal/rigs/sitetest -run '^TestDrillsWithTwoNeighbours$' -first "$SEED" -drills $((DRILLS / 4)) ||
    failed=1
  return $failed
}

describe publishing "workloads from SEED=$SEED, and behaviours, with the other two settings of raygo-peer --publish"
step_publishing() {
  local setting failed=0
  for setting in always random; do
    simulate ./internal/rigs/world -run '^TestNeverMuchWorseThanAPlainQueue$' -first "$SEED" -workloads 1000 \
      -publish $setting || failed=1
    RAYGO_PUBLISH=$setting go test -count 1 -timeout 30m ./internal/rigs/behaviours/... || failed=1
  done
  return $failed
}

describe mutants 'bugs are put into the core, and its tests must notice each'
step_mutants() { simulate ./internal/rigs/archtest -count 1 -v -run '^TestMutants$' -mutants "${MUTANTS:-1000}"; }
