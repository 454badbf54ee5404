namespace Kv.Gateway.Consul.Requests;

/// <summary>A group of related endpoints of Consul's HTTP API.</summary>
internal interface IConsulEndpoints
{
    /// <summary>Adds the routes of the endpoints.</summary>
    void AddTo(ConsulRoutes routes);
}
