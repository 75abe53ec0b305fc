package quorum

import (
	"context"
	"encoding/json"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pentad.dev/pentad/unitization/fence"
)

// read returns the key. The read is linearizable, so it fails at a member without a quorum.
func (d *Driver) read(ctx context.Context) (entry, error) {
	answer, err := pb.NewKVClient(d.etcd.conn).Range(ctx, &pb.RangeRequest{Key: []byte(d.key), Serializable: d.broken.readsLocally.Active()})
	if err != nil {
		return entry{}, err
	}
	header := answer.GetHeader()
	e := entry{record: record{State: closed}, revision: header.GetRevision(), clusterID: header.GetClusterId(), memberID: header.GetMemberId()}
	if len(answer.Kvs) == 0 {
		return e, nil
	}
	e.modified = answer.Kvs[0].ModRevision
	if e.record, err = decodeRecord(answer.Kvs[0].Value); err != nil {
		return entry{}, fmt.Errorf("the key %q has a value that no keeper wrote: %w: restore it, or name another key in quorum.key", d.key, err)
	}
	return e, nil
}

// readFor returns the key, or fence.ErrLowerToken if it has a higher token than an order.
func (d *Driver) readFor(ctx context.Context, token uint64) (entry, error) {
	e, err := d.read(ctx)
	if err == nil && e.Token > token && !d.broken.ignoresToken.Active() {
		return entry{}, fmt.Errorf("%w: the key %q has %d, and the order has %d", fence.ErrLowerToken, d.key, e.Token, token)
	}
	return e, err
}

// replace writes the key, unless it has changed since it was read. In both cases, the caller reads it again to find its next action.
func (d *Driver) replace(ctx context.Context, old entry, next record) error {
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	key := []byte(d.key)
	request := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL, TargetUnion: &pb.Compare_ModRevision{ModRevision: old.modified}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value}}}},
	}
	if d.broken.writesBlindly.Active() {
		request.Compare = nil
	}
	_, err = pb.NewKVClient(d.etcd.conn).Txn(ctx, request)
	return err
}
