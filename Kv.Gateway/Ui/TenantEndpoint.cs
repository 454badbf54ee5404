using System.Text.Json;
using Kv.Actors.Tenants;
using Kv.Gateway.Tenants;

namespace Kv.Gateway.Ui;

/// <summary>Serves the tenants that the user may see, as <c>kvactors tenant list -w json</c> prints them.</summary>
internal sealed class TenantEndpoint(UiSetup setup)
{
    public async Task ListAsync(HttpContext http)
    {
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        var visible = TenantReports.VisibleTo(user.Root, user.Name ?? "");
        var list = await setup.Node().Tenants.Reports.ListAsync(user.Root, visible, user.Name ?? "").ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json =>
        {
            json.WritePropertyName("tenants");
            JsonSerializer.Serialize(json, list.Tenants, TenantWire.Default.IReadOnlyListTenantReport);
            json.WriteStrings("warnings", list.Warnings);
        }).ConfigureAwait(false);
    }
}
