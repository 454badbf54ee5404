using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Apply;

/// <content>Runs the <see cref="StateModules"/>.</content>
internal sealed partial class StateMachine : IModuleHost
{
    private List<object> _moduleEvents = [];

    /// <inheritdoc/>
    public bool IsObserved { get; set; }

    bool IModuleHost.HasNoSpace => _alarms.HasNoSpace;

    ulong IModuleHost.LineageId => _lineage.Id;

    /// <summary>Takes the events that modules have emitted since the last call.</summary>
    public IReadOnlyList<object> TakeModuleEvents()
    {
        if (_moduleEvents.Count == 0)
        {
            return [];
        }

        var taken = _moduleEvents;
        _moduleEvents = [];
        return taken;
    }

    MvccStore.WriteTxn IModuleHost.BeginTxn() => Store.BeginTxn();

    void IModuleHost.Put(MvccStore.WriteTxn txn, byte[] key, ReadOnlyMemory<byte> value, LeaseId lease) => _kv.Put(txn, key, value, lease);

    void IModuleHost.Delete(MvccStore.WriteTxn txn, KeyRange keys) => _kv.Delete(txn, keys);

    bool IModuleHost.Grant(LeaseId lease, long ttlSeconds) => Grant(new LeaseGrantRequest { ID = lease.Value, TTL = ttlSeconds }).Error == KvError.None;

    bool IModuleHost.IsInherited(LeaseId lease) => _leases.IsInherited(lease);

    void IModuleHost.Revoke(LeaseId lease) => Revoke(lease);

    void IModuleHost.Emit(object moduleEvent)
    {
        if (IsObserved)
        {
            _moduleEvents.Add(moduleEvent);
        }
    }

    /// <summary>Applies a module's entry. Exceeding the quota raises the alarm, but the response stays true: the write has happened.</summary>
    private ApplyResult Apply(ModuleCommand command, ulong index)
    {
        foreach (var module in StateModules.All)
        {
            if (module.Id == command.Module)
            {
                var response = module.Apply(this, command.Command.Memory);
                _spaceExceeded |= _quotaBytes > 0 && Store.Stats.SizeBytesWithoutEvents >= _quotaBytes;
                return new ApplyResult(response, KvError.None);
            }
        }

        throw new NewerDataException($"log entry {index} is for module {command.Module}, which this program does not know");
    }

    /// <summary>Deletes the keys of a revoked lease in one revision, after the modules that own some of them have had their turn.</summary>
    private void DeleteLeaseKeys(byte[][] keys)
    {
        var txn = Store.BeginTxn();
        foreach (var module in StateModules.All)
        {
            if (_dataVersion >= DataVersion.HasModules && Store.Contains(module.MarkerKey) && keys.Any(key => module.Keys.Contains(key)))
            {
                module.OnRevoke(this, txn, keys);
            }
        }

        foreach (var key in keys)
        {
            txn.Delete(key);                                   // the lease has already left the table, so there is nothing to detach
        }

        txn.End();
    }
}
