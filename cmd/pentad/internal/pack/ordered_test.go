package pack

import (
	"fmt"
	"strings"
	"testing"
)

func annotatedJob(annotations string) string {
	return "{apiVersion: batch/v1, kind: Job, metadata: {name: a, namespace: shop, annotations: {" + annotations + "}}}"
}

func TestHooksGetPentadsAnnotations(t *testing.T) {
	for given, want := range map[string]string{
		"helm.sh/hook: 'pre-upgrade, pre-install', helm.sh/hook-weight: '-5', " +
			"helm.sh/hook-delete-policy: 'before-hook-creation,hook-succeeded'": "" +
			"pentad.dev/hook: 'pre-install,pre-upgrade', pentad.dev/hook-weight: '-5', pentad.dev/hook-delete: succeeded",
		"argocd.argoproj.io/hook: PostSync, argocd.argoproj.io/sync-wave: '2', argocd.argoproj.io/hook-delete-policy: HookFailed": "" +
			"pentad.dev/hook: post-ready, pentad.dev/hook-weight: '2', pentad.dev/hook-delete: failed",
		"pentad.dev/hook: post-install": "pentad.dev/hook: post-install",
	} {
		if said := packs(t, annotatedJob(given), annotatedJob(want), "--hooks"); said != "" {
			t.Errorf("%s: got the warnings %s", given, said)
		}
	}

	unnamed := strings.Replace(annotatedJob("helm.sh/hook: 'post-upgrade,post-rollback'"), "name: a", "generateName: a-", 1)
	said := packs(t, unnamed+"\n---\n"+annotatedJob("helm.sh/hook: pre-delete"), annotatedJob("pentad.dev/hook: post-upgrade"), "--hooks")
	if !strings.Contains(said, "it doesn't run at post-rollback") || !strings.Contains(said, "is left out") {
		t.Errorf("got the warnings %s", said)
	}
}

func TestWrongHooksAreRefused(t *testing.T) {
	asDeployment := strings.NewReplacer("batch", "apps", "Job", "Deployment")
	for want, input := range map[string]string{
		`helm.sh/hook-weight is "first"`:  annotatedJob("helm.sh/hook: pre-install, helm.sh/hook-weight: first"),
		`pentad.dev/hook has "pre-start"`: annotatedJob("pentad.dev/hook: pre-start"),
		"has no effect without":           annotatedJob("pentad.dev/hook-weight: '1'"),
		"with replicas can't be a hook":   asDeployment.Replace(annotatedJob("helm.sh/hook: pre-install")),
	} {
		if out, _, err := run(input, "--hooks"); out != "" || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
