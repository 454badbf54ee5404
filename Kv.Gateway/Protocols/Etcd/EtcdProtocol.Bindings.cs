using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Actors.Protos.V3Lockpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Protos.GrpcHealthV1;
using Kv.Gateway.Protos.Kvactorspb;
using Kv.Gateway.Services;
using Api = Kv.Gateway.Protos.Etcdserverpb;
using Elections = Kv.Gateway.Protos.V3Electionpb;
using Locks = Kv.Gateway.Protos.V3Lockpb;
using V1 = Grpc.Reflection.V1;
using V1Alpha = Grpc.Reflection.V1Alpha;

namespace Kv.Gateway;

/// <summary>The gRPC services of a node, by their names on the wire.</summary>
internal sealed partial class EtcdProtocol
{
    private Dictionary<string, Action<ServiceBinderBase>> Bindings() => new(StringComparer.Ordinal)
    {
        [KvBinding.ServiceName] = binder => KvBinding.BindService(binder, _kv.Value, RequestComplexity.MaxTxnParts(Node.Settings.MaxTxnOps)),
        [WatchBinding.ServiceName] = binder =>
            WatchBinding.BindService(binder, new WatchService(Node, Authorizer, _leaderLoss.Value, Watches, _context.ClientErrors, _context.Stopping)),
        ["etcdserverpb.Lease"] = binder => Api.Lease.BindService(
            new KnownFieldsBinder(
                binder, LeaseGrantRequest.Parser, LeaseRevokeRequest.Parser, LeaseKeepAliveRequest.Parser,
                LeaseTimeToLiveRequest.Parser, LeaseLeasesRequest.Parser),
            _leases.Value),
        ["etcdserverpb.Cluster"] = binder => Api.Cluster.BindService(
            new KnownFieldsBinder(
                binder, MemberAddRequest.Parser, MemberRemoveRequest.Parser, MemberUpdateRequest.Parser, MemberListRequest.Parser, MemberPromoteRequest.Parser),
            new ClusterService(Node, Authorizer)),
        ["etcdserverpb.Maintenance"] = binder => Api.Maintenance.BindService(
            new KnownFieldsBinder(
                binder, AlarmRequest.Parser, StatusRequest.Parser, DefragmentRequest.Parser, HashRequest.Parser,
                HashKVRequest.Parser, SnapshotRequest.Parser, MoveLeaderRequest.Parser,
                DowngradeRequest.Parser),
            new MaintenanceService(Node, Authorizer, _context.Logs.CreateLogger<MaintenanceService>())),
        ["etcdserverpb.Auth"] = binder => Api.Auth.BindService(
            new KnownFieldsBinder(
                binder, AuthEnableRequest.Parser, AuthDisableRequest.Parser, AuthStatusRequest.Parser, AuthenticateRequest.Parser,
                AuthUserAddRequest.Parser, AuthUserGetRequest.Parser, AuthUserListRequest.Parser,
                AuthUserDeleteRequest.Parser, AuthUserChangePasswordRequest.Parser,
                AuthUserGrantRoleRequest.Parser, AuthUserRevokeRoleRequest.Parser, AuthRoleAddRequest.Parser,
                AuthRoleGetRequest.Parser, AuthRoleListRequest.Parser,
                AuthRoleDeleteRequest.Parser, AuthRoleGrantPermissionRequest.Parser, AuthRoleRevokePermissionRequest.Parser),
            new AuthService(Node, Authorizer, _context.Passwords, _context.FailedLogins)),
        ["v3lockpb.Lock"] = binder => Locks.Lock.BindService(
            new KnownFieldsBinder(binder, LockRequest.Parser, UnlockRequest.Parser), new LockService(_waiter.Value, _kv.Value)),
        ["v3electionpb.Election"] = binder => Elections.Election.BindService(
            new KnownFieldsBinder(binder, CampaignRequest.Parser, ProclaimRequest.Parser, LeaderRequest.Parser, ResignRequest.Parser),
            new ElectionService(Node, _waiter.Value, _context.Stopping)),
        ["kvactorspb.Takeover"] = binder => Protos.Kvactorspb.Takeover.BindService(
            new KnownFieldsBinder(binder, TakeoverStatusRequest.Parser, TakeoverSwitchRequest.Parser),
            new TakeoverService(Node, Authorizer, _context.Options.TakeOver)),
        ["grpc.health.v1.Health"] = binder => Protos.GrpcHealthV1.Health.BindService(
            new KnownFieldsBinder(binder, HealthCheckRequest.Parser, HealthListRequest.Parser), _health.Value),
        ["grpc.reflection.v1.ServerReflection"] = binder => V1.ServerReflection.BindService(
            new KnownFieldsBinder(binder, V1.ServerReflectionRequest.Parser), new ReflectionService(Descriptors)),
        ["grpc.reflection.v1alpha.ServerReflection"] = binder => V1Alpha.ServerReflection.BindService(
            new KnownFieldsBinder(binder, V1Alpha.ServerReflectionRequest.Parser), new AlphaReflectionService(Descriptors)),
    };

    /// <summary>Returns the descriptors of all services. The first call parses all message types and is too slow for the start.</summary>
    public static IEnumerable<Google.Protobuf.Reflection.ServiceDescriptor> Descriptors() =>
    [
        .. Api.ServicesReflection.Descriptor.Services, .. Locks.LockserviceReflection.Descriptor.Services,
        .. Elections.ElectionserviceReflection.Descriptor.Services,
        .. HealthReflection.Descriptor.Services, .. TakeoverReflection.Descriptor.Services,
    ];
}
