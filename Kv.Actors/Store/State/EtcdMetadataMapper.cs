using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.State;

/// <summary>Converts the state besides the keys to the records of etcd's buckets and back.</summary>
public static class EtcdMetadataMapper
{
    /// <summary>Converts a root. O(leases + members + users).</summary>
    public static EtcdMetadata From(StoreRoot root)
    {
        ArgumentNullException.ThrowIfNull(root);
        return new EtcdMetadata
        {
            ConsistentIndex = root.AppliedIndex,
            Term = root.AppliedTerm,
            CompactRevision = root.Kv.CompactRevision,
            Skipped = root.Kv.Skipped,
            ConfStateJson = ConfStateJson(root.ConfState),
            ClusterVersion = root.ClusterVersion ?? "",
            DowngradeJson = root.DowngradeTarget is null ? "" : $"{{\"target-version\":\"{root.DowngradeTarget}\",\"enabled\":true}}",
            DataVersion = root.DataVersion,
            Lineage = root.Lineage,
            Tenants = root.Tenants,
            GivenPasswords = root.GivenPasswords,
            TakeoverJson = root.Takeover.ToJson(),
            AuthEnabled = root.Auth.IsEnabled,
            AuthRevision = root.Auth.Revision,
            Users = [.. root.Auth.Users.Values.Select(static user => user.ToRecord())],
            Roles = [.. root.Auth.Roles.Values],
            Leases = root.Leases.InOrder(),
            Alarms = [.. root.Alarms.All],
            Members = [.. root.Members.All.Select(static member => (member.Id.Value, Encoding.UTF8.GetString(member.ToJson())))],
            RemovedMembers = [.. root.Members.Removed.Select(id => (id.Value, string.Join(' ', root.Members.LeftOutUrls(id))))],
        };
    }

    /// <summary>Reads only the members from a file.</summary>
    /// <exception cref="JsonException">A member's record is not what etcd writes.</exception>
    public static MemberSet MembersIn(IBucketSource source) => MembersOf(EtcdSchema.ReadMembers(source));

    /// <summary>Converts the members of a database.</summary>
    /// <exception cref="JsonException">A member's record is not what etcd writes.</exception>
    public static MemberSet MembersOf(EtcdMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        var members = MemberSet.Empty;
        foreach (var (_, json) in metadata.Members)
        {
            members = members.With(ClusterMember.FromJson(Encoding.UTF8.GetBytes(json)));
        }

        return metadata.RemovedMembers.Aggregate(
            members,
            static (set, removed) => set.WithRemoved(new NodeId(removed.Id), [.. removed.LeftOutUrls.Split(' ', StringSplitOptions.RemoveEmptyEntries)]));
    }

    /// <summary>Returns the target version of an enabled downgrade; null if there is none.</summary>
    /// <exception cref="JsonException">The record is not what etcd writes.</exception>
    public static string? DowngradeTargetOf(EtcdMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        if (metadata.DowngradeJson.Length == 0)
        {
            return null;
        }

        using var json = JsonDocument.Parse(metadata.DowngradeJson);
        return json.RootElement.TryGetProperty("enabled", out var enabled) && enabled.ValueKind == JsonValueKind.True
            && json.RootElement.TryGetProperty("target-version", out var version)
            ? version.GetString()
            : null;
    }

    private static string ConfStateJson(ConfState conf)
    {
        var json = new StringBuilder("{");
        Append(json, "voters", conf.Voters);
        json.Append(CultureInfo.InvariantCulture, $",\"auto_leave\":{(conf.AutoLeave ? "true" : "false")}");
        foreach (var (name, ids) in (ReadOnlySpan<(string, ImmutableArray<ulong>)>)
        [
            ("learners", conf.Learners), ("voters_outgoing", conf.VotersOutgoing), ("learners_next", conf.LearnersNext),
        ])
        {
            if (!ids.IsEmpty)
            {
                Append(json.Append(','), name, ids);
            }
        }

        return json.Append('}').ToString();
    }

    private static void Append(StringBuilder json, string name, ImmutableArray<ulong> ids) =>
        json.Append(CultureInfo.InvariantCulture, $"\"{name}\":[").AppendJoin(',', ids).Append(']');
}
