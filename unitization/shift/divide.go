package shift

// Divide returns the table that gives each center its share, and keeps as many calls as possible in their own center, and then in their own
// region (rule 12). callers has the share of the calls that begin in each center. Centers with next to no callers get no row of their own.
// Their calls follow the shares, which is right however many they become.
func Divide(callers, shares Amounts, region func(center string) string) Table {
	table, sending := Table{otherCenters: shares}, Amounts{}
	for from, share := range callers {
		if share > noShare {
			sending[from] = share
		}
	}
	left, room := sending.shares(), shares.times(1)
	for _, group := range []func(string) string{
		func(center string) string { return center },
		region,
		func(string) string { return "" },
	} {
		// Within a group, all callers send the same fraction of what they have left, and all centers fill the same fraction of their room.
		wanted, offered := Amounts{}, Amounts{}
		for from, share := range left.sorted() {
			wanted[group(from)] += share
		}
		for to, share := range room.sorted() {
			offered[group(to)] += share
		}
		sent, filled := Amounts{}, Amounts{}
		for from, has := range left.sorted() {
			for to, free := range room.sorted() {
				if g := group(from); g == group(to) && has > 1e-9 && free > 1e-9 {
					flow := has * free / max(wanted[g], offered[g])
					if table[from] == nil {
						table[from] = Amounts{}
					}
					table[from][to] += flow
					sent[from], filled[to] = sent[from]+flow, filled[to]+flow
				}
			}
		}
		left.add(sent, -1)
		room.add(filled, -1)
	}
	for from, row := range table {
		table[from] = row.shares()
	}
	return table
}

// tableFor returns the table that gives a service's centers these shares.
func (s *Service) tableFor(shares Amounts) Table {
	if s.Owners != nil || s.Unknown != "" || s.Demand.Sum() == 0 {
		return Table{otherCenters: shares}
	}
	return Divide(s.callers(), shares, func(center string) string { return s.Centers[center].Region })
}
