# Reads a patch, and fails if it adds a time.Sleep to a test without a comment on the same line.
/^\+\+\+ / { file = substr($2, 3); next }
/^@@ / { line = int(substr($3, 2)) - 1; next }
/^[ +]/ { line++ }

file ~ /_test\.go$/ && /^\+.*time\.Sleep\(/ && !/^\+[ \t]*\/\// && !/time\.Sleep\(.* \/\/ *[^ ]/ {
	print file ":" line ": time.Sleep needs a comment with its reason on the same line; or wait for a condition instead"
	failed = 1
}

END { exit failed }
