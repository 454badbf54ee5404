namespace Kv.Actors.Model;

/// <summary>The lease facts that applying a write needs: which leases exist, and which keys are attached to them.</summary>
public interface ILeaseAttachments
{
    /// <summary>Whether <paramref name="lease"/> was granted and not yet revoked. O(1).</summary>
    bool Contains(LeaseId lease);

    /// <summary>Attaches <paramref name="key"/> to <paramref name="lease"/>, which exists. Repeating it changes nothing.</summary>
    void Attach(LeaseId lease, byte[] key);

    /// <summary>Detaches <paramref name="key"/> from <paramref name="lease"/>; ignored when either is unknown.</summary>
    void Detach(LeaseId lease, byte[] key);
}
