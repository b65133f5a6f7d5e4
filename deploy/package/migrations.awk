# Reads migrations.txt for `make publish`, and prints the extra manifest of the release in the variable version.
# With -v names=1 it prints only the names of the migrations that the release brings.

BEGIN {
	sub(/^v/, "", version)
	sub(/[-+].*/, "", version) # a prerelease has the migrations of its release
	split(version, own, ".")
}

/^[ \t]*(#|\r?$)/ { next }

{
	sub(/\r$/, "")
	if ($1 !~ /^[0-9]+\.[0-9]+\.[0-9]+$/ || $3 !~ /^(expand|migrate|contract|task)$/) {
		printf "%s, line %d: expected a release, a name and a phase, as in: 1.9.0 item-form migrate\n", FILENAME, FNR >"/dev/stderr"
		failed = 1
		exit 1
	}
	split($1, its, ".")
	age = 0
	for (i = 1; i <= 3 && age == 0; i++)
		age = own[i] - its[i]
	converts = $3 != "task"
	earlier = age > 0 && converts
	if (earlier) {
		if (!($2 in required))
			order[++count] = $2
		required[$2] = $1 # a later line may use the name for new work
	}
	repeated = earlier && own[1] == its[1] && own[2] == its[2]
	if (age == 0 || repeated) {
		brought = brought $2 "\n"
		item = "name: \"" $2 "\", phase: " $3
		for (i = 4; i <= NF; i++)
			item = item (i == 4 ? ", " : " ") $i
		items = items "  - {" item "}\n"
	}
}

END {
	if (failed)
		exit 1
	if (names) {
		printf "%s", brought
		exit
	}
	print "name: theseus"
	if (items != "")
		printf "migrations:\n%s", items
	if (count > 0)
		print "requires:\n  migrations:"
	for (i = 1; i <= count; i++)
		printf "    \"%s\": %s\n", order[i], required[order[i]]
}
