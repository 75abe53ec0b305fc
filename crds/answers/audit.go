package answers

// Audit is a part of the audit trail, as one server has it. It is the answer of /v1/audit.
type Audit struct {
	Server string `json:"server"`
	// Level is the level of the estate. The trail begins at level 5.
	Level uint32 `json:"level"`
	// Head is the server's newest record, as SEQUENCE:HASH. It is empty if the trail is.
	Head string `json:"head,omitempty"`
	// Oldest is the sequence of the oldest record in the replicated state. Only files have earlier ones.
	Oldest uint64 `json:"oldest,omitempty"`
	// Lines has the JSON of each record as a string, because a record's hash covers its exact bytes.
	Lines []string `json:"lines"`
	// More says that the replicated state has further records for this query.
	More bool `json:"more,omitempty"`
	// File is the name of the file that Lines come from, if the query asks for files. It is empty after the last file.
	File string `json:"file,omitempty"`
	// Copied is the sequence of the last record that the server has written to its files. CopyError says why it can't write more.
	Copied    uint64 `json:"copied,omitempty"`
	CopyError string `json:"copyError,omitempty"`
}
