using System.Text.Json;
using Kv.Actors.Admission;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants;

/// <summary>The result of an edit: the reason why it is invalid, or else its warnings.</summary>
internal sealed record EditResult(string? Problem, IReadOnlyList<string> Warnings);

/// <summary>Adds, changes and removes tenants. Thread-safe.</summary>
internal sealed class TenantEditor(RunningCore node, RequestGate gate, TenantPeers peers)
{
    /// <summary>Validates and proposes an edit, and repeats both if tenants or users have changed in between.</summary>
    /// <param name="user">The authenticated user, who needs the role root; empty while auth is off.</param>
    public async Task<Outcome<EditResult>> EditAsync(TenantEdit edit, string user, CancellationToken cancel)
    {
        while (true)
        {
            cancel.ThrowIfCancellationRequested();
            var root = await node.Reads.LinearizableAsync(cancel).ConfigureAwait(false);
            var result = root.Ok ? await TryEditAsync(root.Value, edit, user).ConfigureAwait(false) : root.Error;
            if (result.Error != KvError.AuthOldRevision)
            {
                return result;
            }
        }
    }

    private async Task<Outcome<EditResult>> TryEditAsync(StoreRoot root, TenantEdit edit, string user)
    {
        var caller = new AuthCaller(user, root.Auth.Revision);
        if (root.CheckAdmin(caller) is var denied and not KvError.None)
        {
            return denied;
        }

        var problem = TenantRules.FindProblem(root, edit) ?? await FindOlderMembersAsync(root).ConfigureAwait(false);
        if (problem is not null)
        {
            return new EditResult(problem, []);
        }

        var change = new TenantChange(root.Tenants.Version, edit.ApplyTo(root.Tenants), edit.Action == TenantEdit.Remove);
        var request = new InternalRaftRequest { TenantChange = JsonSerializer.Serialize(change, TenantJson.Default.TenantChange) };
        var applied = await gate.WriteAsync<EmptyResponse>(new Write(request, Requester.Member, caller)).ConfigureAwait(false);
        if (!applied.Ok)
        {
            return applied.Error;
        }

        node.Logger(nameof(TenantEditor)).Info("changed a tenant", [("action", edit.Action), ("tenant", edit.Name), ("user", user)]);
        return new EditResult(null, [.. WarningsOf(edit.Name)]);
    }

    /// <summary>Names the members that might stop at the first tenant's entry, because they do not answer a call about tenants; null for none.</summary>
    private async Task<string?> FindOlderMembersAsync(StoreRoot root)
    {
        var answers = root.DataVersion < DataVersion.HasTenants ? await peers.AskLoadsAsync(node.Setup.Settings.RequestTimeout).ConfigureAwait(false) : [];
        var older = answers.Where(static answer => answer.Loads is null).Select(static answer => $"{answer.Member.Name} ({answer.Member.Id})").ToList();
        var release = DataVersion.FirstReleaseOf(DataVersion.HasTenants);
        return older.Count == 0 ? null : $"the first tenant needs all members to run release {release} or later: update or start {string.Join(", ", older)}";
    }

    private IEnumerable<string> WarningsOf(string name)
    {
        var root = node.Setup.Member.PublishedState.Current;
        return root.Tenants.Find(name) is { } tenant ? TenantWarnings.Of(root, tenant, node.Setup.Settings.QuotaBytes) : [];
    }
}
