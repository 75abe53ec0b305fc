package console

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
)

func TestATeamGetsButtonsOnlyForItsOwnObjects(t *testing.T) {
	const reviews = "/apis/authorization.k8s.io/v1/selfsubject"
	for own, foreign := range map[string]string{testRun: testPlan, testPlan: testRun} {
		f, _ := newRecoveryFixture(t)
		f.answer(reviews+"rulesreviews", func(string) any {
			return json.RawMessage(`{"status": {"incomplete": true, "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]}]}}`)
		})
		f.answer(reviews+"accessreviews", func(body string) any {
			return json.RawMessage(fmt.Sprintf(`{"status": {"allowed": %v}}`, strings.Contains(body, `"name":"`+path.Base(own)+`"`)))
		})
		if page := f.see(foreign, `disabled title="mei is not allowed`); strings.Contains(page, "button action") {
			t.Errorf("%s has an enabled button", foreign)
		}
		f.see(own, "button action")
	}
}
