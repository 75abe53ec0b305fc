package quorum

import (
	"context"
	"errors"
	"net/url"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// moveWithin limits the move of the leader, because the store is closed meanwhile.
const moveWithin = 2 * time.Second

// moveLeader asks the leader to hand over to this member. It takes the leader's address from etcd and not from the Store, so that the
// author of a Store can't collect the driver's password.
func (d *Driver) moveLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, moveWithin)
	defer cancel()
	status, err := pb.NewMaintenanceClient(d.etcd.conn).Status(ctx, &pb.StatusRequest{})
	if err != nil || status.Leader == status.GetHeader().GetMemberId() {
		return err
	}
	list, err := pb.NewClusterClient(d.etcd.conn).MemberList(ctx, &pb.MemberListRequest{})
	if err != nil {
		return err
	}
	err = errors.New("the leader advertises no address for clients")
	for _, member := range list.Members {
		if member.ID != status.Leader {
			continue
		}
		for _, address := range member.ClientURLs {
			if err = d.askToHandOver(ctx, address, status.GetHeader().GetMemberId()); err == nil {
				return nil
			}
		}
	}
	return err
}

func (d *Driver) askToHandOver(ctx context.Context, address string, to uint64) error {
	parsed, err := url.Parse(address)
	if err != nil {
		return err
	}
	leader, err := dial(parsed.Host, d.cfg.Login)
	if err != nil {
		return err
	}
	defer leader.close()
	leader.session.Store(d.etcd.session.Load()) // all members accept it, and a login takes as long as a password's hash
	_, err = pb.NewMaintenanceClient(leader.conn).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: to})
	return err
}
