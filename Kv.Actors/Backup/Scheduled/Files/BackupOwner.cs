using Kv.Actors.Model;
using Kv.Actors.Settings;

namespace Kv.Actors.Backups;

/// <summary>Identifies the member whose backups are searched for in a directory that several clusters may share.</summary>
/// <remarks>The cluster id is not enough: a restore can change it, and the flags of a member that was added later give an id that never existed.</remarks>
/// <param name="Cluster">The cluster's id; 0 if it is unknown.</param>
internal sealed record BackupOwner(ClusterId Cluster, IReadOnlyList<string> PeerUrls)
{
    private const string DefaultToken = "etcd-cluster";

    /// <summary>A reader that is no member, and owns no backup.</summary>
    public static BackupOwner Unknown { get; } = new(default, []);

    /// <summary>
    /// The member's cluster token. A new token is how an operator asks for a new cluster at the old URLs. The default token is ignored,
    /// because a member that was added later has no token in its flags.
    /// </summary>
    public string Token { get; init; } = DefaultToken;

    private bool IgnoresToken => Token is DefaultToken or "";

    /// <summary>Describes the member that has these settings. Prefer this to the constructor, which leaves out the token.</summary>
    public static BackupOwner Of(KvSettings settings, ClusterId cluster) => new(cluster, [.. settings.AdvertisePeerUrls]) { Token = settings.ClusterToken };

    /// <summary>Whether a file name has the member's cluster id.</summary>
    public bool Owns(BackupFile name) => Cluster.Value != 0 && name.Cluster == Cluster;

    /// <summary>Whether a backup has the member's cluster id, or lists one of its peer URLs and was not made with another token.</summary>
    public bool Owns(StoredBackup backup) =>
        Owns(backup.Name)
        || ((IgnoresToken || Token == backup.Lineage.Token) && backup.Members.All.Any(member => member.PeerUrls.Intersect(PeerUrls).Any()));

    /// <summary>Whether a backup that cannot be decrypted lists one of the member's peer URLs, and was not made with another token.</summary>
    public bool Owns(EncryptionHeader header) => (IgnoresToken || header.HasToken(Token)) && PeerUrls.Any(header.HasPeerUrl);
}
