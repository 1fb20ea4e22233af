package ipc

// A generator that runs again must yield what it has yielded before, or its reader would get parts of two
// sequences. A worker therefore ends each item's Yield with
//
//	digest uint64 · lenient uint8
//
// The digest covers this item and all before it, and is never 0. Equal values must have equal digests, whatever
// their bytes. Only workers of one program compute them, so the SDK chooses how.
//
// In place of the last item that a retry skips, the worker sends an empty inline one with that index, for the
// digest's sake. It does so at its end if it has fewer items. The job's owner compares the digests of each item that
// it gets twice. If they differ it fails the task, or with lenient warns the driver.

// ChangedItems in Options.RetryOn says that a retry may yield other items. The worker then sends no digests. Unlike
// a new option, it stays with the class in a job's log.
const ChangedItems = "raygo: changed items"
