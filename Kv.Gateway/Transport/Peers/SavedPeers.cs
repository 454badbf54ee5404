using System.Text.Json;
using System.Text.Json.Serialization;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Gateway.Peers;

/// <summary>
/// The file <see cref="DataLayout.Peers"/> of a protected member. After a restart, the state shows neither authentication nor keys until the log is applied,
/// and this file takes its place.
/// </summary>
/// <remarks><code>
///  {"Version":1,"Self":9,"Lineage":4711,"Index":12,"Members":[{"id":9,"peerURLs":["http://a:2380"],"key":"q83v…"}],"Removed":[7]}
/// </code></remarks>
/// <param name="Index">The applied index of the state that it was taken from.</param>
/// <param name="Members">Records of <see cref="ClusterMember.ToJson"/>.</param>
internal sealed partial record SavedPeers(int Version, ulong Self, ulong Lineage, ulong Index, JsonElement[] Members, ulong[] Removed)
{
    private const int CurrentVersion = 1;

    /// <summary>Takes the members from a state.</summary>
    public static SavedPeers Of(NodeStatus status, StoreRoot root) => new(
        CurrentVersion, status.Self.Value, status.Lineage.Id, root.AppliedIndex,
        [.. root.Members.All.Select(static member => JsonElement.Parse(member.ToJson()))], [.. root.Members.Removed.Select(static id => id.Value)]);

    /// <summary>Reads the file; null if it is missing.</summary>
    /// <exception cref="JsonException">It is damaged, or has another version.</exception>
    public static SavedPeers? Read(IDisk disk, string dataDir)
    {
        var path = DataLayout.PathOf(dataDir, DataLayout.Peers);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var saved = JsonSerializer.Deserialize(SmallFile.Read(disk, path), SavedPeersWire.Default.SavedPeers);
        return saved is { Version: CurrentVersion } ? saved : throw new JsonException($"{path} has another version.");
    }

    /// <summary>Returns the members.</summary>
    /// <exception cref="JsonException">A record is damaged.</exception>
    public MemberSet ToMembers()
    {
        var members = Members.Aggregate(MemberSet.Empty, static (set, json) => set.With(ClusterMember.From(MemberJson.Read(json))));
        return Removed.Aggregate(members, static (set, id) => set.WithRemoved(new NodeId(id), []));
    }

    /// <summary>Whether it was written by this member in this lineage.</summary>
    public bool BelongsTo(NodeStatus status) => Self == status.Self.Value && Lineage == status.Lineage.Id;

    /// <summary>Whether another one differs in more than its index.</summary>
    public bool DiffersFrom(SavedPeers other) => !ToJson().AsSpan().SequenceEqual((other with { Index = Index }).ToJson());

    /// <summary>Replaces the file; it is durable when this returns.</summary>
    public void Write(IDisk disk, string dataDir) => SmallFile.Write(disk, DataLayout.PathOf(dataDir, DataLayout.Peers), ToJson());

    private byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, SavedPeersWire.Default.SavedPeers);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(SavedPeers))]
    private sealed partial class SavedPeersWire : JsonSerializerContext;
}
