package stores

import (
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// readWebhook returns the moves in the last record of a member's webhook. They stay while its agent restarts.
func (m *watched) readWebhook(log *feed.Log, store, center string) []*modelpb.StoreMove {
	record, ok := log.Get(model.KindStoreFindings, store)
	if !ok || record.Hash == m.hash {
		return m.findings.GetMoves()
	}
	m.hash = record.Hash

	findings, err := model.DecodeStoreFindings(record.Key, record.Value)
	if err == nil && findings.GetMember() == center && findings.GetWebhook() {
		m.findings = findings
	}
	return m.findings.GetMoves()
}

// moves returns what the member's keeper or webhook has measured.
func (m Member) moves() []*modelpb.StoreMove {
	if m.Findings != nil {
		return m.Findings.GetMoves()
	}
	return m.WebhookMoves
}

// measuredBy returns the value of a move's field By.
func (e Evidence) measuredBy(m answers.StoreMove) string {
	measured := m.WithoutWrites != nil || m.Loss != nil || len(m.OtherLosses) > 0
	if measured && !e.Store.Spec.HasKeepers() {
		return v1alpha1.MeasuredByWebhook
	}
	return ""
}

// Shown reports whether a move is worth showing. For a webhook that doesn't measure, the figures would never arrive.
func (e Evidence) Shown(m answers.StoreMove) bool {
	return e.Store.Spec.HasKeepers() || m.By != ""
}
