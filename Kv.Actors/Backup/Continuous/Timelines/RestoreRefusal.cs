using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Why a point cannot be restored, with the nearest points that can. A restore and an undo recommend them with different flags.</summary>
/// <param name="Reason">A sentence without its period.</param>
/// <param name="Last">The last point before the gap or the damaged object.</param>
/// <param name="Next">The first point after it; null if none is known.</param>
internal sealed record RestoreRefusal(string Reason, BackupPosition Last, BackupPosition? Next = null)
{
    /// <summary>The message of a restore.</summary>
    public string Message => Describe("--restore-to");

    /// <summary>Returns the message of any exception. If it carries a refusal, the message recommends the last point with the given flag.</summary>
    public static string MessageOf(Exception failure, string flag) =>
        failure.Data[nameof(RestoreRefusal)] is RestoreRefusal refusal ? refusal.Describe(flag) : failure.Message;

    /// <summary>Returns an exception that carries this refusal in its <see cref="Exception.Data"/>, because its type is sealed.</summary>
    public InvalidDataException ToException(Exception? cause = null) => new(Message, cause) { Data = { [nameof(RestoreRefusal)] = this } };

    private string Describe(string flag) =>
        Invariant($"{Reason}. The last point before that which can be restored is {Last}: use {flag}={Last.Revision}.")
        + (Next is null ? "" : $" The next one is {Next}.");
}
