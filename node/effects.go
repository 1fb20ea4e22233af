package node

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// carry gives an effect of the core to the part that carries it out. Nothing here blocks; the loop is held.
func (n *Node) carry(e msg.Effect) {
	switch e := e.(type) {
	case *msg.Execute:
		n.workers.Execute(e)
	case *msg.Notify:
		n.conns.Notify(e)
	case *msg.Send:
		n.remotes.Send(e)
	case *msg.Ended:
		n.jobs.AttemptEnded(e)
	case *msg.Limits:
		n.conns.Limits(e)
	case *msg.Delete:
		n.store.Delete(e.Object)
		n.mesh.Withdraw(e.Object)
	case *msg.StreamState:
		n.conns.StreamState(e)
	case *msg.Credit:
		n.workers.Credit(e)
	case *msg.Fetch:
		n.fetcher.Arguments(e)
	case *msg.Prefetch:
		n.fetcher.Prefetch(e)
	case *msg.Unpin:
		n.fetcher.Unpin(e)
	case *msg.Resume:
		n.workers.Resume(e)
	case *msg.Stop:
		n.workers.StopTask(e)
	case *msg.Recall:
		n.workers.Recall(e)
	default:
		n.carryRare(e)
		n.names.Carry(e)
	}
}

// carryRare handles the effects that do not occur for every task.
func (n *Node) carryRare(e msg.Effect) {
	switch e := e.(type) {
	case *msg.StartWorker:
		n.workers.Start(e)
	case *msg.StopWorker:
		n.workers.Stop(e)
	case *msg.Memo:
		n.memos.Lookup(e)
	case *msg.MemoKeep:
		n.memos.Keep(e)
	case *msg.Cancelled:
		if e.Proc != 0 {
			n.conns.Cancelled(e)
		} else {
			n.queries.Cancelled(e)
		}
	case *msg.Warn:
		n.jobs.Warn(e.Job, e.Text, e.Hint)
	case *msg.OOMKill:
		if e.Worker == 0 {
			n.log.Debug("low on memory, and no task is running", "why", e.Reason)
			return
		}
		n.log.Warn("killed for memory", "worker", e.Worker, "task", e.Task, "function", e.Function, "why", e.Reason)
	case *msg.JobDone:
		if j := n.jobs.Done(e); j != nil {
			n.workers.EndJob(j)
			n.memos.EndJob(j.ID)
		}
	case *msg.ActorEnded:
		if j := n.jobs.Get(e.Actor.ID.Job()); j == nil || !j.HasLeft() { // else it lives on with its job
			n.queries.ActorEnded(e)
		}
	case *msg.GroupsEnded:
		if j := n.jobs.Get(e.Job); j == nil || !j.HasLeft() {
			n.queries.GroupsEnded(e)
		}
	case *msg.JobOpened:
		n.jobs.Opened(e)
		n.tellUser(e.Job)
	case *msg.ClassKnown:
		n.jobs.ClassKnown(e)
	case *msg.ClassesFreed:
		n.jobs.ClassesFreed(e)
		n.workers.ClassesFreed(e)
	case *msg.CopyHere:
		n.fetcher.CopyHere(e)
	case *msg.WriteLog:
		n.jobLogs.Add(e)
	case *msg.Save:
		n.jobLogs.Save(e)
	case *msg.JobTook:
		n.jobs.Took(e)
		n.tellUser(e.Job)
	case *msg.JobHosts:
		n.jobs.Hosts(e)
	case *msg.JobNeedsLog:
		n.jobs.NeedsLog(e)
	case *msg.JobLogged:
		n.jobs.Logged(e)
	case *msg.JobLeft:
		n.jobs.Left(e)
	case *msg.JobMoved:
		n.jobs.Moved(e)
	case *msg.JobFollowed:
		n.detached.Followed(e)
	}
}

// tellUser tells the core whose job has come here, so that it counts for that user's share.
func (n *Node) tellUser(id model.JobID) {
	if j := n.jobs.Get(id); j != nil {
		n.loop.Later(j.Belongs())
	}
}
