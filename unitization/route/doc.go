// Package route maps a request to its owner: the key gives a shard, the ownership map gives the shard's unit and the cells that
// take its writes, and a table of methods separates reads from writes. The package is pure. Compiled values never change, so any
// number of goroutines may use them.
//
// The path of a value:
//
//	key ──Table.Shard──> shard ──Map.Lookup──> unit, active cells, frozen, since
//	     override,                one index,
//	     the key's function       one range
//
// Invariants:
//
//   - A decimal key has any length. It is read once, eight digits at a time, and never converted to one number. Leading
//     zeros count as digits, so ids of a fixed width work. 007 and 7 give the same shard, unless an override names one of them.
//   - An override is compared with the key as it is sent, and takes precedence over the function. With decimal keys, it may be any text.
//   - A key of CRC32 has one spelling, its Form, also in overrides.
//   - In a header, a shard has only one spelling: "7", not "07", "+7", " 7" or "7,7". With two spellings, a proxy and a guard
//     could read different shards from one request (rule 7 of ownership).
//   - A method that is in no table is a write (rule 7 of ownership). The exception is a Preflight.
//   - A Map contains each shard exactly once. Compile and CompileMap refuse all other input as a whole, and name the field.
//
// Rejected alternatives: converting other spellings of a key (the service and callers in every language would have to convert alike), a
// stronger hash (CRC-32 is in MySQL and in most standard libraries, so operators can divide their data with it), math/big (forty times slower,
// for every request), an interval tree (there are at most 16,384 shards, so an array from shard to range needs one load), and
// patterns for methods (two components could interpret a pattern differently, and disagree on what is a write).
package route
