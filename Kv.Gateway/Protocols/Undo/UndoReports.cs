using System.Globalization;
using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Undo;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Undo;

/// <summary>Turns the results of an undo into its wire messages. The texts are here, so that the command and the web UI use the same words.</summary>
internal static class UndoReports
{
    private const int MaxKeyBytes = 512;

    public static UndoReport Of(UndoPreview preview, UndoTally tally) => new(
        Plan: IdOf(preview.Plan), Groups: Groups(tally, isDone: false), Notes: preview.Notes, Source: preview.IsFromBackup ? "backup" : "history",
        Permitted: preview.IsPermitted, Fits: preview.Fits);

    public static UndoReport Of(UndoPlan applied, UndoTally tally) => new(Plan: IdOf(applied), Groups: Groups(tally, isDone: true));

    public static UndoReport Progress(UndoTally tally, bool isWriting) => new(
        tally.IsReadingBackup ? "reading the backup" : isWriting ? $"{tally.Writes} keys written" : "comparing keys");

    /// <summary>Returns the status of an error. Any error that a login would fix is UNAUTHENTICATED, as in the web UI's API.</summary>
    public static Status StatusOf(AdapterError error) => error switch
    {
        StoreError { Code: KvError.UserEmpty or KvError.InvalidAuthToken or KvError.AuthOldRevision } store =>
            new Status(StatusCode.Unauthenticated, ErrorMap.Text(store.Code)),
        StoreError store => ErrorMap.Status(store.Code),
        UndoError { Kind: UndoErrorKind.Invalid } undo => new Status(StatusCode.InvalidArgument, undo.Message),
        UndoError { Kind: UndoErrorKind.Denied } undo => new Status(StatusCode.PermissionDenied, undo.Message),
        UndoError { Kind: UndoErrorKind.NoSpace } undo =>
            new Status(ErrorMap.Code(KvError.NoSpace), $"{ErrorMap.Text(KvError.NoSpace)} (NOSPACE): {undo.Message}"),
        UndoError { Kind: UndoErrorKind.Busy } undo => new Status(StatusCode.Unavailable, undo.Message),
        UndoError undo => new Status(StatusCode.FailedPrecondition, undo.Message),
        _ => throw new InvalidOperationException($"Unexpected error of an undo: {error}."),
    };

    private static UndoPlanId IdOf(UndoPlan plan) => new(plan.Cluster.ToString("x", CultureInfo.InvariantCulture), plan.To, plan.Revision, plan.Checksum);

    private static List<UndoGroup> Groups(UndoTally tally, bool isDone) =>
    [
        .. Enum.GetValues<UndoAction>().Where(action => tally.CountOf(action) > 0).Select(action =>
        {
            var (name, text) = Describe(action, isDone);
            var keys = tally.KeysOf(action).Select(static key => new UndoKey(key[..Math.Min(key.Length, MaxKeyBytes)], key.Length > MaxKeyBytes));
            return new UndoGroup(name, text, action > UndoAction.Delete, tally.CountOf(action), [.. keys]);
        }),
    ];

    private static (string Name, string Text) Describe(UndoAction action, bool isDone) => action switch
    {
        UndoAction.Recreate => ("recreate", isDone ? "recreated" : "to recreate"),
        UndoAction.Revert => ("revert", isDone ? "changed back" : "to change back"),
        UndoAction.Delete => ("delete", isDone ? "deleted" : "to delete"),
        UndoAction.LeaseGone => ("lease-gone", "skipped (the old lease no longer exists)"),
        UndoAction.Released => ("released", "skipped (a lock or an election that its owner may have left)"),
        UndoAction.Leased => ("leased", "skipped (attached to another lease since then)"),
        UndoAction.Reserved => ("reserved", "skipped (data of Consul's API, the v2 API or Akka, which needs a prefix of its own)"),
        UndoAction.Changed => ("changed", "skipped (changed after the preview)"),
        UndoAction.TooLarge => ("too-large", "skipped (too large for a transaction under --max-request-bytes)"),
        UndoAction.LeaseDenied => ("lease-denied", "skipped (the old lease has other keys that the user may not write)"),
        _ => throw new ArgumentOutOfRangeException(nameof(action)),
    };
}
