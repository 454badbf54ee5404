using Kv.Persistence.Objects;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Why a point cannot be restored, with the nearest points that can. A restore and an undo recommend them with different flags.</summary>
/// <param name="Reason">A sentence without its period.</param>
/// <param name="Last">The last point before the gap or the damaged object.</param>
/// <param name="Next">The first point after it; null if none is known.</param>
internal sealed record RestoreRefusal(string Reason, BackupPosition Last, BackupPosition? Next = null)
{
    /// <summary>The timeline of these points; null if the location has no other, which might have the same revision.</summary>
    public string? Folder { get; init; }

    /// <summary>The message of a restore.</summary>
    public string Message => Describe("--restore-to");

    /// <summary>Returns the message of any exception. If it carries a refusal, the message recommends the last point with the given flag.</summary>
    public static string MessageOf(Exception failure, string flag) => Of(failure)?.Describe(flag) ?? failure.Message;

    /// <summary>Returns the refusal that an exception carries; null for none.</summary>
    public static RestoreRefusal? Of(Exception failure) => failure.Data[nameof(RestoreRefusal)] as RestoreRefusal;

    /// <summary>Says why an object cannot be used, without a period. A restore stops at the first archived object, but a rule archives many.</summary>
    public static string Explain(UnusableObjectException unusable, Timeline timeline) => unusable.InnerException is ArchivedObjectException
        ? $"{unusable.Message}. Others may be archived too, so do this for all objects in {timeline.Location}"
        : unusable.Message;

    /// <summary>Returns an exception that carries this refusal in its <see cref="Exception.Data"/>, because its type is sealed.</summary>
    public InvalidDataException ToException(Exception? cause = null) => new(Message, cause) { Data = { [nameof(RestoreRefusal)] = this } };

    private string Describe(string flag)
    {
        var folder = Folder is null ? "" : $", with the folder {Folder} as the location";
        var next = Next is null ? "" : $" The next one is {Next}.";
        return Invariant($"{Reason}. The last point before that which can be restored is {Last}: use {flag}={Last.Revision}{folder}.{next}");
    }
}
