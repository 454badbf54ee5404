using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>One operation on Consul's key-value store. A write to <c>/v1/kv</c> has one, and a transaction has several.</summary>
/// <param name="Verb">A verb of Consul's transaction API.</param>
/// <param name="Key">The key, or the prefix for the verbs that end in <c>-tree</c>.</param>
/// <param name="Value">The value to write.</param>
/// <param name="Flags">The flags to write.</param>
/// <param name="Index">The modify index that the key must have, for check-and-set verbs.</param>
/// <param name="Session">The session id, for the verbs about locks.</param>
internal sealed record ConsulOperation(string Verb, byte[] Key, ReadOnlyMemory<byte> Value = default, ulong Flags = 0, ulong Index = 0, string Session = "")
{
    public const string Set = "set", Cas = "cas", Lock = "lock", Unlock = "unlock", Delete = "delete", DeleteCas = "delete-cas", DeleteTree = "delete-tree";

    public const string Get = "get", GetTree = "get-tree", CheckIndex = "check-index", CheckSession = "check-session", CheckNotExists = "check-not-exists";

    /// <summary>Like <see cref="Get"/>, but a missing key yields an entry without a value.</summary>
    public const string GetOrEmpty = "get-or-empty";

    /// <summary>Whether the operation can change a key.</summary>
    public bool IsWrite => Verb is Set or Cas or Lock or Unlock or Delete or DeleteCas or DeleteTree;

    private string Name => Quote(Encoding.UTF8.GetString(Key));

    /// <summary>Returns the error that Consul finds before it runs any operation of a transaction, or null.</summary>
    public AdapterError? Precheck(ConsulTxn txn) => this switch
    {
        { Key.Length: 0, Verb: not DeleteTree } => ConsulError.Invalid("Must provide key"),
        _ when !IsPermitted(txn) => StoreError.PermissionDenied,
        { Verb: Lock } when txn.IsDelayed(Key) => Failed($"failed to lock key {Name} due to lock delay"),
        _ => null,
    };

    /// <summary>Validates the operation, adds it to a transaction and appends its results.</summary>
    /// <returns>Null, or the reason why it fails.</returns>
    public AdapterError? Apply(ConsulTxn txn, List<KvResult> results) => Validate(txn) ?? Run(txn, results);

    private static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static ConsulError Failed(string text) => ConsulError.ConditionFailed(text);

    private bool IsPermitted(ConsulTxn txn) => Verb switch
    {
        GetTree => true,                                       // it leaves out the keys that the caller may not read
        DeleteTree => txn.CanWriteTree(Key),
        Lock => txn.CanWrite(Key) && txn.CanUseSession(Session),
        _ => IsWrite ? txn.CanWrite(Key) : txn.CanRead(Key),
    };

    private AdapterError? Validate(ConsulTxn txn)
    {
        if (!IsWrite && Verb is not (Get or GetOrEmpty or GetTree or CheckIndex or CheckSession or CheckNotExists))
        {
            return ConsulError.Invalid($"unknown KV verb {Quote(Verb)}");
        }

        if (!IsPermitted(txn))
        {
            return StoreError.PermissionDenied;
        }

        return Verb switch
        {
            Lock or Unlock when Session.Length == 0 => ConsulError.Invalid("missing session"),
            Lock => Keys.Session.ValidateId(Session),
            _ => null,
        };
    }

    private ConsulError? Run(ConsulTxn txn, List<KvResult> results)
    {
        switch (Verb)
        {
            case Set:
                Report(txn.Set(Key, Value, Flags));
                return null;
            case Cas:
                return Report(txn.SetIf(Key, Value, Flags, Index)) ? null : Failed($"failed to set key {Name}, index is stale");
            case Lock when txn.FindSession(Session) is { } session:
                return Report(txn.Acquire(Key, Value, Flags, session)) ? null : Failed($"failed to lock key {Name}, lock is already held");
            case Lock:
                return ConsulError.Invalid($"invalid session \"{Session}\"");
            case Unlock:
                return Report(txn.Release(Key, Value, Flags, Session))
                    ? null
                    : Failed($"failed to unlock key {Name}, lock isn't held, or is held by another session");
            case Delete:
                txn.Delete(Key);
                return null;
            case DeleteTree:
                txn.DeleteTree(Key);
                return null;
            case DeleteCas:
                return txn.DeleteIf(Key, Index) ? null : Failed($"failed to delete key {Name}, index is stale");
            case GetOrEmpty:
                results.Add(txn.Get(Key) is { } stored
                    ? new KvResult(stored, HasValue: true)
                    : new KvResult(new ConsulEntry(Key, null, default, new KvMeta(Flags), "", 0, 0), HasValue: false, IsMissing: true));
                return null;
            case GetTree:
                results.AddRange(txn.List(Key).Select(static entry => new KvResult(entry, HasValue: true)));
                return null;
            default:
                var found = txn.Get(Key);
                var error = Check(found);
                Report(error is null ? found : null, hasValue: Verb == Get);
                return error;
        }

        bool Report(ConsulEntry? entry, bool hasValue = false)
        {
            if (entry is not null)
            {
                results.Add(new KvResult(entry, hasValue));
            }

            return entry is not null;
        }
    }

    /// <summary>Evaluates a verb that reads one key.</summary>
    private ConsulError? Check(ConsulEntry? found) => (Verb, found) switch
    {
        (Get, null) => Failed($"key {Name} doesn't exist"),
        (CheckIndex, null) => Failed($"failed to check index, key {Name} doesn't exist"),
        (CheckIndex, { ModifyIndex: var index }) when Index == 0 || (ulong)index != Index =>
            Failed($"failed index check for key {Name}, current modify index {index} != {Index}"),
        (CheckSession, null) => Failed($"failed to check session, key {Name} doesn't exist"),
        (CheckSession, { Session: var holder }) when holder != Session =>
            Failed($"failed session check for key {Name}, current session {Quote(holder)} != {Quote(Session)}"),
        (CheckNotExists, not null) => Failed($"key {Name} exists"),
        _ => null,
    };
}
