package wire

// OpFolders has an ipc.FolderAsk as its Body, and is answered by an ipc.FolderAnswer.
const OpFolders Op = 30
