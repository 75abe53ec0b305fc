package observer

import (
	"time"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/storehook"
)

// webhookSilence is how long an agent may be silent before its reports about webhooks no longer count.
const webhookSilence = 30 * time.Second

// Webhooks returns the store members that have a webhook, with what their agents report.
func (s *Observer) Webhooks() (all []checkup.Webhook) {
	for store := range s.Machine.View().Lookup().Stores() {
		for _, m := range store.Spec.AllMembers() {
			if m.Webhook != nil {
				report := s.webhookReport(store.Name, m.Cluster)
				all = append(all, checkup.Webhook{Store: store.Name, Member: m.Center, Cluster: m.Cluster, Report: report})
			}
		}
	}
	return all
}

func (s *Observer) webhookReport(store, cluster string) *storehook.Report {
	log, ok := s.Feeds.Get(model.ReportsFeed(cluster))
	if !ok {
		return nil
	}

	record, ok := log.Get(storehook.KindReport, store)
	if silence, known := log.Age(); !ok || !known || silence > webhookSilence {
		return nil
	}

	report, _ := storehook.DecodeReport(record.Value) // the feed has validated it
	return report
}
