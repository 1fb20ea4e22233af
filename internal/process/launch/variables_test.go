package launch

import (
	"slices"
	"testing"
)

func TestWhoseVariableWins(t *testing.T) {
	const p, d, elsewhere = "peer", "driver", "192.0.2.77"
	jobs := [...]Spec{
		{Own: true, Away: true},
		{Own: true},
		{Own: true, Away: true, Least: TierNamespaces},
		{Away: true},
		{Own: true, Trusted: true},
	}
	for _, c := range []struct {
		name, ofPeer, ofDriver string
		want                   [len(jobs)]string
	}{
		{"DATASETS", p, "", [...]string{p, p, "", "", ""}},
		{"TOKENIZERS_PARALLELISM", p, "", [...]string{p, p, "", "", ""}},
		{"FOR_THIS_RUN", p, d, [...]string{d, d, d, d, d}},
		{"AMBIENT", p, d, [...]string{p, d, d, d, d}},
		{"AMBIENT", "", d, [...]string{d, d, d, d, d}},
		{"HF_HOME", p, d, [...]string{p, d, d, d, d}},
		{"NCCL_SOCKET_IFNAME", p, d, [...]string{p, d, p, d, d}},
		{"NCCL_SOCKET_IFNAME", "", d, [...]string{d, d, d, d, d}},
		{"VLLM_HOST_IP", "", elsewhere, [...]string{"", elsewhere, "", "", elsewhere}},
		{"SLURM_TMPDIR", p, d, [...]string{p, d, "", "", d}},
		{"HF_TOKEN", p, d, [...]string{d, d, d, d, d}},
		{name: "SLURM_PROCID", ofPeer: p},
		{name: "PYTHONHOME", ofPeer: p},
		{name: "RAYGO_JOIN", ofPeer: p},
		{name: "RAY_AUTH_TOKEN", ofPeer: p},
		{name: "AWS_SECRET_ACCESS_KEY", ofPeer: p},
		{name: "redis_password", ofPeer: p},
		{name: "PROGRAMS_DSN", ofPeer: p},
		{name: "PEERS_DSN", ofPeer: p},
	} {
		for i, s := range jobs {
			peer := map[string]string{privateVariable: "OTHER, PEERS_*"}
			if c.ofPeer != "" {
				peer[c.name] = c.ofPeer
			}
			s.Driver = []string{"PATH=/bin"}
			if c.ofDriver != "" {
				s.Driver = append(s.Driver, c.name+"="+c.ofDriver)
			}
			s.Ambient = []string{"AMBIENT"}
			s.Private = []string{"PROGRAMS_*"}
			if got := s.inherited(peer)[c.name]; got != c.want[i] {
				t.Errorf("%+v: job %d has %q", c, i, got)
			}
		}
	}
}

func TestWhatAScriptChangesYieldsOnlyToTheNetwork(t *testing.T) {
	s := Spec{Own: true, Away: true, Changed: map[string]string{
		"HF_HOME": "script", "GLOO_SOCKET_IFNAME": "script", "VLLM_HOST_IP": "192.0.2.77",
	}}
	got := s.inherited(map[string]string{"HF_HOME": "peer", "GLOO_SOCKET_IFNAME": "peer"})
	if len(got) != 2 || got["HF_HOME"] != "script" || got["GLOO_SOCKET_IFNAME"] != "peer" {
		t.Errorf("a task has %v", got)
	}
}

func TestAmbientVariablesAreThoseOfTheDriversPeer(t *testing.T) {
	got := Ambient([]string{"SAME=1", "CHANGED=2", "NEW="}, []string{"SAME=1", "CHANGED=1", "UNSET=1"})
	if !slices.Equal(got, []string{"SAME"}) {
		t.Errorf("they are %q", got)
	}
}
