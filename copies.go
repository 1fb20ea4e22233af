package raygo

// OpPromise makes an object without a value for each nested ID that the job does not have. The asking process
// holds these, and gives each its value with a Put. Those that it leaves without one fail. An actor's handle gets
// no value and no such hold. The answer has all the IDs nested in it, and a byte for each: 1 if it is new.
const OpPromise Op = 24

// In returns the ID that an object has in a job: its own, or that of its copy there. The ID is the same
// through whichever other jobs the copy has come, so a ref that returns to its own job names the
// original again.
func (o ObjectID) In(job JobID) ObjectID {
	for i, b := range job {
		o[len(job)+i] ^= o[i] ^ b
		o[i] = b
	}
	return o
}
