using System.Globalization;
using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Apply;

/// <summary>The result of applying one request.</summary>
/// <param name="Response">The API's response or its encoder, with only the revision in its header; null on error.</param>
/// <param name="Error">The error, or none.</param>
public readonly record struct ApplyResult(object? Response, KvError Error);

/// <summary>The replicated state machine: applies committed requests in order. One writer; nothing else changes the state.</summary>
/// <remarks>Deterministic: the same entries give the same state on every member. No clock, no randomness, no I/O.</remarks>
internal sealed partial class StateMachine
{
    private readonly LeaseTable _leases = new();
    private readonly KvApplier _kv;
    private readonly NodeId _self;
    private readonly long _quotaBytes;
    private readonly List<LeaseChange> _leaseChanges = [];
    private readonly Func<LeaseId, KeyAccess, bool> _canWriteKeysOf;
    private AuthState _auth = AuthState.Empty;
    private AlarmSet _alarms = AlarmSet.Empty;
    private MemberSet _members = MemberSet.Empty;
    private string? _clusterVersion;
    private string? _downgradeTarget;
    private int _dataVersion = 1;
    private Lineage _lineage = Lineage.None;
    private ConfState _conf = ConfState.Empty;
    private TermHistory _terms = TermHistory.Empty;
    private readonly TakeoverApplier _takeover;

    /// <summary>Creates an empty state.</summary>
    /// <param name="self">This member, the one whose quota is checked.</param>
    /// <param name="quotaBytes">The quota. Puts and grants that exceed it are applied, but get an error response and raise an alarm; 0 or less is no
    /// limit.</param>
    public StateMachine(NodeId self, long quotaBytes)
        : this(self, quotaBytes, new MvccStore())
    {
    }

    private StateMachine(NodeId self, long quotaBytes, MvccStore store)
    {
        _self = self;
        _quotaBytes = quotaBytes;
        Store = store;
        _kv = new KvApplier(Store, _leases);
        _takeover = new TakeoverApplier(_kv, _leases);
        _canWriteKeysOf = (lease, access) => access.CanWriteAll(_leases.KeysOf(lease));
        Root = new StoreRoot(Store.Root, _leases.View(), _alarms, _members, null, 0, 0, _conf) { LeaseKeys = _leases };
    }

    /// <summary>Creates an empty state with the same settings.</summary>
    /// <param name="store">Its store, if the keys are already being restored; <see cref="Restore"/> completes that.</param>
    public StateMachine CreateEmpty(MvccStore? store = null) => new(_self, _quotaBytes, store ?? new MvccStore());

    /// <summary>Keys, values and history.</summary>
    public MvccStore Store { get; }

    /// <summary>The state last published.</summary>
    public StoreRoot Root { get; private set; }

    /// <summary>The users and roles, published or not.</summary>
    public AuthState Auth => _auth;

    /// <summary>The lineage, published or not.</summary>
    internal Lineage Lineage => _lineage;

    /// <summary>The members of the cluster, published or not.</summary>
    public MemberSet Members => _members;

    /// <summary>Whether a write exceeded the quota since the last call while no alarm was raised.</summary>
    public bool TakeSpaceExceeded()
    {
        var exceeded = _spaceExceeded && !_alarms.Contains(_self, AlarmType.Nospace);
        _spaceExceeded = false;
        return exceeded;
    }

    private bool _spaceExceeded;

    /// <summary>Takes the lease changes since the last call.</summary>
    public IReadOnlyList<LeaseChange> TakeLeaseChanges()
    {
        if (_leaseChanges.Count == 0)
        {
            return [];
        }

        var taken = _leaseChanges.ToArray();
        _leaseChanges.Clear();
        return taken;
    }

    /// <summary>
    /// Applies one request. The changes and the error are the same on every member, except for two errors of writes that were applied:
    /// <see cref="KvError.NoSpace"/>, from a member that is over its own quota, and <see cref="KvError.ValueLost"/>.
    /// </summary>
    /// <param name="index">Index of its log entry, which tokens are derived from.</param>
    /// <param name="isAwaited">Whether a caller on this member waits for the response. If not, the response's values are not read.</param>
    /// <param name="encodesTxn">Whether the caller takes a <see cref="TxnResponseEncoder"/> instead of a complete message.</param>
    public ApplyResult Apply(InternalRaftRequest request, ulong index = 0, bool isAwaited = true, bool encodesTxn = false)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (RequestAccess.Check(_auth, request, _canWriteKeysOf) is var forbidden and not KvError.None)
        {
            return new ApplyResult(null, forbidden);
        }

        if (WriteAdmission.Check(request, _takeover.State, _alarms) is var refused and not KvError.None)
        {
            return new ApplyResult(null, refused);
        }

        if (_dataVersion >= DataVersion.HasModules && StateModules.IsReserved(request, Store))
        {
            return new ApplyResult(null, KvError.KeyReserved);
        }

        var isOverQuota = WriteAdmission.IsOverQuota(WriteCost.Of(request), Store.Stats, _quotaBytes);
        _leaseOwner = request.Header?.Tenant ?? 0;
        var applied = Execute(request, index, isAwaited, encodesTxn);
        Store.CountLeases(_leases.Count);
        _spaceExceeded |= isOverQuota && applied.Error == KvError.None;
        return applied;
    }

    private ApplyResult Execute(InternalRaftRequest request, ulong index, bool isAwaited, bool encodesTxn)
    {
        switch (request.BodyCase)
        {
            case InternalRaftRequest.BodyOneofCase.Put:
                return Answer(_kv.Apply(request.Put, isAwaited));
            case InternalRaftRequest.BodyOneofCase.DeleteRange:
                return Answer(_kv.Apply(request.DeleteRange));
            case InternalRaftRequest.BodyOneofCase.Txn:
                return encodesTxn ? Answer(_kv.ApplyEncoded(request.Txn)) : Answer(_kv.Apply(request.Txn, isAwaited));
            case InternalRaftRequest.BodyOneofCase.Compaction:
                return Answer(_kv.Apply(request.Compaction));
            case InternalRaftRequest.BodyOneofCase.LeaseGrant:
                return Grant(request.LeaseGrant);
            case InternalRaftRequest.BodyOneofCase.LeaseRevoke:
                return Revoke(new LeaseId(request.LeaseRevoke.ID));
            case InternalRaftRequest.BodyOneofCase.LeaseCheckpoint:
                return Checkpoint(request.LeaseCheckpoint);
            case InternalRaftRequest.BodyOneofCase.Alarm:
                return Alarm(request.Alarm);
            case InternalRaftRequest.BodyOneofCase.AuthEnable:
                return Change(AuthChanges.Enable(_auth), new AuthEnableResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthDisable:
                return Change(AuthChanges.Disable(_auth), new AuthDisableResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.Authenticate:
                return Authenticate(request.Authenticate, index);
            case InternalRaftRequest.BodyOneofCase.AuthUserAdd:
                return Change(AuthChanges.Apply(_auth, request.AuthUserAdd), new AuthUserAddResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthUserDelete:
                return DeleteUser(request.AuthUserDelete);
            case InternalRaftRequest.BodyOneofCase.AuthUserChangePassword:
                return Change(AuthChanges.Apply(_auth, request.AuthUserChangePassword), new AuthUserChangePasswordResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthUserGrantRole:
                return Change(AuthChanges.Apply(_auth, request.AuthUserGrantRole), new AuthUserGrantRoleResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthUserRevokeRole:
                return Change(AuthChanges.Apply(_auth, request.AuthUserRevokeRole), new AuthUserRevokeRoleResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthRoleAdd:
                return Change(AuthChanges.Apply(_auth, request.AuthRoleAdd), new AuthRoleAddResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthRoleDelete:
                return Change(AuthChanges.Apply(_auth, request.AuthRoleDelete), new AuthRoleDeleteResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthRoleGrantPermission:
                return Change(AuthChanges.Apply(_auth, request.AuthRoleGrantPermission), new AuthRoleGrantPermissionResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.AuthRoleRevokePermission:
                return Change(AuthChanges.Apply(_auth, request.AuthRoleRevokePermission), new AuthRoleRevokePermissionResponse { Header = Header() });
            case InternalRaftRequest.BodyOneofCase.ClusterVersionSet:
                _clusterVersion = request.ClusterVersionSet.Version;
                return new ApplyResult(new EmptyResponse(), KvError.None);
            case InternalRaftRequest.BodyOneofCase.DowngradeInfoSet:
                _downgradeTarget = request.DowngradeInfoSet.Enabled ? request.DowngradeInfoSet.Version : null;
                return new ApplyResult(new EmptyResponse(), KvError.None);
            case InternalRaftRequest.BodyOneofCase.MemberAttributes:
                Publish(request.MemberAttributes);
                return new ApplyResult(new EmptyResponse(), KvError.None);
            case InternalRaftRequest.BodyOneofCase.ReplicaSet:
                SetReplica(request.ReplicaSet);
                return new ApplyResult(new EmptyResponse(), KvError.None);
            case InternalRaftRequest.BodyOneofCase.LineageSet:
                return Begin(request.LineageSet);
            case InternalRaftRequest.BodyOneofCase.LineageWithHistory:
                return Begin(request.LineageWithHistory);
            case InternalRaftRequest.BodyOneofCase.WritesLost:
                return Continue(request.WritesLost);
            case InternalRaftRequest.BodyOneofCase.Takeover:
                var misfit = _takeover.Apply(request.Takeover, request.Header.Id, ref _auth);
                return new ApplyResult(misfit == KvError.None ? new EmptyResponse() : null, misfit);
            case InternalRaftRequest.BodyOneofCase.Module:
                return Apply(request.Module, index);
            case InternalRaftRequest.BodyOneofCase.TenantChange:
                return ChangeTenant(request);
            case InternalRaftRequest.BodyOneofCase.HistoryRelease:
                return ReleaseHistory(request.HistoryRelease);
            case InternalRaftRequest.BodyOneofCase.Logout:
                return LogOut(request.Header);
            case InternalRaftRequest.BodyOneofCase.RootPasswordGiven:
                return GiveRootPassword(request.RootPasswordGiven);
            default:
                // A body from a later version: a member that cannot apply it would silently differ from those that can.
                throw new NewerDataException($"log entry {index} is of a kind that this program does not know");
        }
    }

    /// <summary>Whether a request would change nothing: it repeats the attributes of a member or the cluster version in force.</summary>
    public bool IsRedundant(InternalRaftRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return request.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.ClusterVersionSet => request.ClusterVersionSet.Version == _clusterVersion,
            InternalRaftRequest.BodyOneofCase.MemberAttributes => _members.Find(new NodeId(request.MemberAttributes.MemberId)) is { } member
                && member.Name == request.MemberAttributes.Name && member.DataVersion == VersionOf(request.MemberAttributes)
                && member.PublishedKeyMemory == request.MemberAttributes.KeyMemoryBytes && member.Key == request.MemberAttributes.Key
                && member.ClientUrls.SequenceEqual(request.MemberAttributes.ClientUrls),
            _ => false,
        };
    }

    /// <summary>Records the election that the following entries come from.</summary>
    /// <param name="entry">An entry of type <see cref="EntryType.TermStart"/>.</param>
    public void BeginTerm(Entry entry) => _terms = _terms.With(TermHistory.From(entry));

    /// <summary>Applies a committed membership change, unless it is refused, to the members and to Raft's configuration.</summary>
    public MembershipResult Apply(ConfChangeV2 change)
    {
        var result = ConfChangeMapper.Apply(_members, change);
        if (result.Accepted)
        {
            _members = result.Members;
            _conf = ConfChanger.Apply(_conf, change);
            _dataVersion = DataVersion.Next(_dataVersion, _members);
        }

        return result;
    }

    /// <summary>Publishes everything applied so far to readers.</summary>
    public StoreRoot Publish(ulong appliedIndex, ulong appliedTerm)
    {
        Root = new StoreRoot(Store.Publish(), _leases.View(), _alarms, _members, _clusterVersion, appliedIndex, appliedTerm, _conf)
        {
            LeaseKeys = _leases,
            Terms = _terms,
            Auth = _auth,
            GivenPasswords = _givenPasswords,
            DowngradeTarget = _downgradeTarget,
            DataVersion = _dataVersion,
            Lineage = _lineage,
            Takeover = _takeover.State,
            Tenants = _tenants,
            TenantSpace = _tenantSpace,
        };
        return Root;
    }

    /// <summary>Releases the keys of a state machine that another one has replaced, and with them their memory and files. Readers keep their roots.</summary>
    public void DropKeys() => Root = Root with { Kv = Store.Restore([], compactRevision: -1) };

    /// <summary>Replaces the whole state by a checkpoint's content and publishes it.</summary>
    /// <param name="source">The checkpoint's buckets.</param>
    /// <param name="meta">The snapshot's last entry, and the membership as of that entry.</param>
    /// <param name="executor">Reads records ahead while earlier ones are loaded; null to do one after the other.</param>
    /// <param name="file">The source's file if the values stay in it; null to copy them into memory.</param>
    /// <param name="keysAreLoaded">Whether the store has its keys and <see cref="MvccStore.EndRestore"/> was called; only the other buckets are read.</param>
    /// <exception cref="InvalidDataException">A record is malformed.</exception>
    internal StoreRoot Restore(
        IBucketSource source, SnapshotMeta meta, BackgroundExecutor? executor = null, ValuesInFile? file = null, bool keysAreLoaded = false)
    {
        ArgumentNullException.ThrowIfNull(meta);
        var metadata = keysAreLoaded ? EtcdSchema.ReadMetadata(source) : EtcdSchema.Read(source, Store, executor, file);
        Store.RestoreSkipped(metadata.Skipped);
        foreach (var lease in metadata.Leases)
        {
            _leases.Load(lease);
        }

        foreach (var kv in metadata.Leases.Count == 0 ? [] : Store.Root.LeasedKeys())
        {
            if (_leases.Contains(kv.Lease))
            {
                _leases.Attach(kv.Lease, kv.Key);
            }
        }

        Store.CountLeases(_leases.Count);
        RestoreTenants(metadata);
        _takeover.Restore(TakeoverState.FromJson(metadata.TakeoverJson));

        _alarms = metadata.Alarms.Aggregate(AlarmSet.Empty, static (set, alarm) => set.Raise(new NodeId(alarm.MemberID), alarm.Alarm));
        _auth = AuthState.Load(metadata.AuthEnabled, metadata.AuthRevision, metadata.Users, metadata.Roles);
        _givenPasswords = metadata.GivenPasswords;
        _members = EtcdMetadataMapper.MembersOf(metadata);
        _clusterVersion = metadata.ClusterVersion.Length == 0 ? null : metadata.ClusterVersion;
        _downgradeTarget = EtcdMetadataMapper.DowngradeTargetOf(metadata);
        _dataVersion = DataVersion.Check(metadata.DataVersion);
        _lineage = metadata.Lineage;
        _conf = meta.ConfState;
        _terms = meta.Terms.Before(meta.Index + 1);
        return Publish(meta.Index, meta.Term);
    }

    private static ApplyResult Answer<T>(Outcome<T> outcome)
        where T : class => new(outcome.Value, outcome.Error);

    private ApplyResult Change(Outcome<AuthState> change, object response)
    {
        if (!change.Ok)
        {
            return new ApplyResult(null, change.Error);
        }

        _auth = change.Value;
        return new ApplyResult(response, KvError.None);
    }

    /// <summary>Applies a login. The proposing member has checked the password, and builds the token from its secret and the index.</summary>
    private ApplyResult Authenticate(InternalAuthenticateRequest request, ulong index)
    {
        if (!_auth.IsEnabled)
        {
            return new ApplyResult(null, KvError.AuthNotEnabled);
        }

        return _auth.Users.ContainsKey(request.Name)
            ? new ApplyResult(new AuthenticateResponse { Header = Header(), Token = index.ToString(CultureInfo.InvariantCulture) }, KvError.None)
            : new ApplyResult(null, KvError.AuthFailed);
    }

    private ApplyResult Grant(LeaseGrantRequest request)
    {
        var id = new LeaseId(request.ID);
        var error = _leases.Grant(id, request.TTL, out var ttlSeconds);
        if (error != KvError.None)
        {
            return new ApplyResult(null, error);
        }

        if (_leaseOwner != 0)
        {
            _leases.SetOwner(id, _leaseOwner);
            _tenantSpace.AddLeases(_leaseOwner, 1);
        }

        _leaseChanges.Add(new LeaseChange(LeaseChangeKind.Granted, id, ttlSeconds));
        return new ApplyResult(new LeaseGrantResponse { Header = Header(), ID = request.ID, TTL = ttlSeconds }, KvError.None);
    }

    /// <summary>Revokes a lease and deletes its keys in one revision; without keys there is no new revision (docs/reference/semantics/lease.md §3).</summary>
    private ApplyResult Revoke(LeaseId id)
    {
        _tenantSpace.AddLeases(_leases.OwnerOf(id), -1);
        var error = _leases.Revoke(id, out var keys);
        if (error != KvError.None)
        {
            return new ApplyResult(null, error);
        }

        if (keys.Count > 0)
        {
            DeleteLeaseKeys([.. keys]);
        }

        _leaseChanges.Add(new LeaseChange(LeaseChangeKind.Revoked, id, 0));
        return new ApplyResult(new LeaseRevokeResponse { Header = Header() }, KvError.None);
    }

    private ApplyResult Checkpoint(LeaseCheckpointRequest request)
    {
        foreach (var checkpoint in request.Checkpoints)
        {
            if (_leases.Checkpoint(new LeaseId(checkpoint.ID), checkpoint.RemainingTTL))
            {
                _leaseChanges.Add(new LeaseChange(LeaseChangeKind.Checkpointed, new LeaseId(checkpoint.ID), checkpoint.RemainingTTL));
            }
        }

        return new ApplyResult(new LeaseCheckpointResponse { Header = Header() }, KvError.None);
    }

    private ApplyResult Alarm(AlarmRequest request)
    {
        var response = new AlarmResponse { Header = Header() };
        var member = new NodeId(request.MemberID);
        switch (request.Action)
        {
            case AlarmRequest.Types.AlarmAction.Get:
                response.Alarms.AddRange(_alarms.Of(request.Alarm));
                break;
            case AlarmRequest.Types.AlarmAction.Activate when request.Alarm != AlarmType.None:
                _alarms = _alarms.Raise(member, request.Alarm);
                response.Alarms.Add(new AlarmMember { MemberID = request.MemberID, Alarm = request.Alarm });
                break;
            case AlarmRequest.Types.AlarmAction.Deactivate when _alarms.Contains(member, request.Alarm):
                _alarms = _alarms.Clear(member, request.Alarm);
                response.Alarms.Add(new AlarmMember { MemberID = request.MemberID, Alarm = request.Alarm });
                break;
        }

        return new ApplyResult(response, KvError.None);
    }

    private void Publish(MemberAttributes attributes)
    {
        if (_members.Find(new NodeId(attributes.MemberId)) is { } member)
        {
            _members = _members.With(member with
            {
                Name = attributes.Name,
                ClientUrls = [.. attributes.ClientUrls],
                DataVersion = VersionOf(attributes),
                PublishedKeyMemory = attributes.KeyMemoryBytes,
                Key = attributes.Key,
            });
            _dataVersion = DataVersion.Next(_dataVersion, _members);
        }
    }

    private void SetReplica(ReplicaSet entry)
    {
        _dataVersion = Math.Max(_dataVersion, DataVersion.HasReplicas);
        if (_members.Find(new NodeId(entry.MemberId)) is { IsLearner: true } learner)
        {
            _members = _members.With(learner with { IsReplica = true });
        }
    }

    private static int VersionOf(MemberAttributes attributes) => Math.Max(1, attributes.DataVersion);

    private ResponseHeader Header() => new() { Revision = Store.CurrentRevision };
}
