using Kv.Actors.Peers;

namespace Kv.Actors.Bootstrap;

/// <summary>Tracks whether the members refuse one question for lack of a credential. Thread-safe.</summary>
/// <remarks>A single refusal is not final: its sender may not have applied <c>member add</c> yet, or was not sent the password.</remarks>
internal sealed class CredentialRefusals
{
    private volatile bool _hasRefusal, _hasList;

    /// <summary>Whether all answers so far are refusals.</summary>
    public bool AreUnanimous => _hasRefusal && !_hasList;

    /// <summary>Forgets the answers so far. A list may have been the answer to an earlier question, which has the same number.</summary>
    public void Reset()
    {
        _hasRefusal = false;
        _hasList = false;
    }

    /// <summary>Records a member's answer.</summary>
    public void Note(PeerMessage.MemberListResponse answer)
    {
        _hasRefusal |= answer.NeedsCredential;
        _hasList |= !answer.NeedsCredential;
    }
}
