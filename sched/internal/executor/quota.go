package executor

import (
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// quota is a resource that every peer has without offering it: see model.PerPeerVariable. Owners know nothing of it.
// A peer that has used it up simply has no room. The zero value is no quota.
type quota struct {
	name  string
	limit int
}

// quotaBit stands for all quotas in demand.uses.
const quotaBit = 1 << 61

func quotaOf(o *model.Options) quota {
	number, name, _ := strings.Cut(o.Env[model.PerPeerVariable], " ")
	limit, err := strconv.Atoi(number)
	if err != nil || limit < 1 {
		return quota{}
	}
	return quota{name: "places for " + name, limit: limit}
}

// isUsedUp reports whether the quota allows no further reservation.
func (l *ledger) isUsedUp(q quota) bool { return q.limit > 0 && l.quotas[q.name] >= q.limit }

// count adds n to the reservations under a quota.
func (l *ledger) count(q quota, n int) {
	if q.limit == 0 {
		return
	}
	if l.quotas == nil {
		l.quotas = map[string]int{}
	}
	l.quotas[q.name] += n
	if l.quotas[q.name] == 0 {
		delete(l.quotas, q.name)
	}
}
